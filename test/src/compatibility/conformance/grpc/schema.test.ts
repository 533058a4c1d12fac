/**
 * The server and the replayer read the same schema, so a replay cannot notice a wrong field number. These tests check
 * the numbers.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import protobuf from "protobufjs";
import { parseSchema, schema } from "./schema.ts";

function* definitionsIn(namespace: protobuf.NamespaceBase): Generator<protobuf.ReflectionObject> {
  for (const nested of namespace.nestedArray) {
    yield nested;
    if (nested instanceof protobuf.Namespace) yield* definitionsIn(nested);
  }
}

function fieldsOf(type: protobuf.Type): string[] {
  return type.fieldsArray.map(
    (field) =>
      `${field.repeated ? "repeated " : ""}${field.resolvedType?.name ?? field.type} ${field.name} = ${field.id}`,
  );
}

/** Returns a line for each field, enum value and method. */
function declarationsIn(root: protobuf.Root): string[] {
  return [...definitionsIn(root)].flatMap((definition) =>
    membersOf(definition).map((member) => `${definition.fullName}: ${member}`),
  );
}

function membersOf(definition: protobuf.ReflectionObject): string[] {
  if (definition instanceof protobuf.Type) return fieldsOf(definition);
  if (definition instanceof protobuf.Enum) {
    // Normalize the names, because the etcd3 client spells NOT_EQUAL as NotEqual.
    return Object.entries(definition.values).map(
      ([name, value]) => `${name.replaceAll("_", "").toUpperCase()} = ${value}`,
    );
  }
  if (!(definition instanceof protobuf.Service)) return [];
  return definition.methodsArray.map(
    ({ name, requestType, responseType }) => `${name}(${requestType}) ${responseType}`,
  );
}

test("the schema has every field, enum value and method of the etcd3 client's schema", () => {
  const folder = new URL("proto/", import.meta.resolve("etcd3/package.json"));
  const expected = declarationsIn(parseSchema(folder, ["kv", "auth", "rpc"]));
  const own = new Set(declarationsIn(schema));

  assert.ok(expected.length > 250);
  assert.deepEqual(
    expected.filter((declaration) => !own.has(declaration)),
    [],
  );
});

test("the lock, election and health messages have the same fields and field numbers as when the recordings were made", () => {
  const header = "ResponseHeader header = 1";
  const recorded = {
    "v3lockpb.LockRequest": ["bytes name = 1", "int64 lease = 2"],
    "v3lockpb.LockResponse": [header, "bytes key = 2"],
    "v3lockpb.UnlockRequest": ["bytes key = 1"],
    "v3lockpb.UnlockResponse": [header],
    "v3electionpb.LeaderKey": ["bytes name = 1", "bytes key = 2", "int64 rev = 3", "int64 lease = 4"],
    "v3electionpb.CampaignRequest": ["bytes name = 1", "int64 lease = 2", "bytes value = 3"],
    "v3electionpb.CampaignResponse": [header, "LeaderKey leader = 2"],
    "v3electionpb.LeaderRequest": ["bytes name = 1"],
    "v3electionpb.LeaderResponse": [header, "KeyValue kv = 2"],
    "v3electionpb.ProclaimRequest": ["LeaderKey leader = 1", "bytes value = 2"],
    "v3electionpb.ProclaimResponse": [header],
    "v3electionpb.ResignRequest": ["LeaderKey leader = 1"],
    "v3electionpb.ResignResponse": [header],
    "grpc.health.v1.HealthCheckRequest": ["string service = 1"],
    "grpc.health.v1.HealthCheckResponse": ["ServingStatus status = 1"],
  };

  for (const [name, fields] of Object.entries(recorded))
    assert.deepEqual(fieldsOf(schema.lookupType(name)), fields, name);
});
