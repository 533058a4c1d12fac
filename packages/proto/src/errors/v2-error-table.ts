// The numbered errors of the v2 API: message and HTTP status as in etcd 0.4 to 3.4, and the message of 0.2 where it
// differs. An error number has the same HTTP status on every `/v2` path. The handler supplies the cause and index.

/** The message and HTTP status of one v2 API error code. */
export interface V2Error {
  readonly message: string;
  readonly http: number;
  /** The message in etcd 0.2, if different. That release returned HTTP 400, or 500 for errors 300 to 399. */
  readonly message02?: string;
}

/** Map from each v2 error code to the message that clients show and its HTTP status. */
export const v2Errors = {
  100: { message: "Key not found", http: 404, message02: "Key Not Found" },
  101: { message: "Compare failed", http: 412, message02: "Test Failed" },
  102: { message: "Not a file", http: 403, message02: "Not A File" },
  103: { message: "Reached the max number of peers in the cluster", http: 400 },
  104: { message: "Not a directory", http: 400, message02: "Not A Directory" },
  105: { message: "Key already exists", http: 412, message02: "Already exists" },
  106: { message: "The prefix of given key is a keyword in etcd", http: 400 },
  107: { message: "Root is read only", http: 400 },
  108: { message: "Directory not empty", http: 403 },
  109: { message: "Peer address has existed", http: 400 },
  110: { message: "The request requires user authentication", http: 401 },

  200: { message: "Value is Required in POST form", http: 400 },
  201: { message: "PrevValue is Required in POST form", http: 400 },
  202: { message: "The given TTL in POST form is not a number", http: 400 },
  203: { message: "The given index in POST form is not a number", http: 400 },
  204: { message: "Value or TTL is required in POST form", http: 400 },
  205: { message: "The given timeout in POST form is not a number", http: 400 },
  206: { message: "Name is required in POST form", http: 400 },
  207: { message: "Index or value is required", http: 400 },
  208: { message: "Index and value cannot both be specified", http: 400 },
  209: { message: "Invalid field", http: 400 },
  210: { message: "Invalid POST form", http: 400 },
  211: { message: "Value provided on refresh", http: 400 },
  212: { message: "A TTL must be provided on refresh", http: 400 },

  300: { message: "Raft Internal Error", http: 500 },
  301: { message: "During Leader Election", http: 500 },

  400: { message: "watcher is cleared due to etcd recovery", http: 400 },
  401: { message: "The event in requested index is outdated and cleared", http: 400 },
  402: { message: "Standby Internal Error", http: 400 },
  403: { message: "Invalid active size", http: 400 },
  404: { message: "Standby remove delay", http: 400 },

  500: { message: "Client Internal Error", http: 400 },
} as const satisfies Record<number, V2Error>;

/** The numeric code of a v2 API error. */
export type V2ErrorCode = keyof typeof v2Errors;
