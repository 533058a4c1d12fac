/** The Browse service, an extension to etcd's API: folders, key patterns, and the history of a key. */
import { emptyBytes, etcdError, KeyWalk, patternProblem, type ResponseHeader } from "@etcd-ts/proto";
import type { UnaryCall } from "@etcd-ts/wire";
import type { Slices } from "../../lib/slices.ts";
import { historyPage, isFailure, listPage, type RevisionView, readAtRevision } from "../../state/mvcc/index.ts";
import { guard } from "./fail-call.ts";
import type { LongRead, LongReads } from "./long-reads.ts";
import { type Handlers, type Reply, unary, type V3Router } from "./unary.ts";
import type { V3Member } from "./v3-member.ts";

/** A call that reads one page, and the keys that it needs permission for. */
interface PageRead<Page> {
  readonly call: UnaryCall;
  readonly request: { readonly revision: number; readonly serializable: boolean };
  readonly keys: KeyWalk["scope"];
  readonly reply: Reply<Page & { header: ResponseHeader | undefined }>;
}

/** Returns the handlers of the Browse service. */
export function browseHandlers(
  router: V3Router,
  { member, reads }: { member: V3Member; reads: LongReads },
): Handlers<"Browse"> {
  const serve = <Page extends object>(from: PageRead<Page>, read: (view: RevisionView) => Slices<Page>): void => {
    const { call, request, keys, reply } = from;
    function* respond(): LongRead {
      yield reads.reading;
      const header = member.currentHeader();
      const page = yield* readAtRevision(member.store.readSource, request.revision, read);
      if (isFailure(page)) throw etcdError(page.error);
      reply(undefined, { ...page, header });
    }

    const start = (): void => {
      router.callers.mustRead(call, keys);
      if (!call.cancelled) call.onCancel(reads.run(respond(), (error) => reply(error as Error), call));
    };
    if (request.serializable) start();
    else member.linearizableRead((error) => (error === undefined ? guard(router, call, start) : reply(error)));
  };

  return {
    List: unary((request, reply, call) => {
      const problem = patternProblem(request);
      if (problem !== undefined) throw etcdError(problem);

      const walk = new KeyWalk(request);
      serve({ call, request, keys: walk.scope, reply }, (view) => listPage(view, { ...request, walk }));
    }),
    History: unary((request, reply, call) => {
      if (request.key.length === 0) throw etcdError("emptyKey");
      const keys = { key: request.key, rangeEnd: emptyBytes };
      serve({ call, request, keys, reply }, (view) => historyPage(view, request));
    }),
  };
}
