/**
 * Creates `Proxy` objects that override some methods of a member's ports. The other methods are bound to the target, so
 * that its private fields work.
 */
import type { Disk, DiskFile, MemberPorts } from "@etcd-ts/server";

/** Returns an object that forwards everything to `target`, except the overridden members. */
export function forwarding<T extends object>(target: T, overrides: Partial<T>): T {
  return new Proxy(target, {
    get(_target, name) {
      if (name in overrides) return overrides[name as keyof T];
      const value = Reflect.get(target, name, target) as unknown;
      return typeof value === "function" ? (value.bind(target) as unknown) : value;
    },
  });
}

/** Returns the ports with methods overridden in every file that the member opens. */
export function withFiles(ports: MemberPorts, wrap: (file: DiskFile) => Partial<DiskFile>): MemberPorts {
  const open: Disk["open"] = async (path, mode) => {
    const file = await ports.disk.open(path, mode);
    return forwarding(file, wrap(file));
  };
  return { ...ports, disk: forwarding(ports.disk, { open }) };
}
