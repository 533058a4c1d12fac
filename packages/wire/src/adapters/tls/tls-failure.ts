/**
 * Translates TLS failures into the error texts of etcd's log, which operators and their alerts match on. "remote error"
 * marks an alert from the other side; all other errors were detected locally.
 */

/** Map from the OpenSSL name of a TLS alert to Go's message, for the alerts where the two differ. */
const alerts: Readonly<Record<string, string>> = {
  CERTIFICATE_EXPIRED: "expired certificate",
  CERTIFICATE_REVOKED: "revoked certificate",
  CERTIFICATE_UNKNOWN: "unknown certificate",
  DECRYPT_ERROR: "error decrypting message",
  PROTOCOL_VERSION: "protocol version not supported",
  UNKNOWN_CA: "unknown certificate authority",
};

const unknownAuthority = "certificate signed by unknown authority";
/** Map from OpenSSL's certificate verification error codes to Go's error messages. */
const verdicts: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "certificate has expired or is not yet valid",
  CERT_NOT_YET_VALID: "certificate has expired or is not yet valid",
  CERT_SIGNATURE_FAILURE: unknownAuthority,
  DEPTH_ZERO_SELF_SIGNED_CERT: unknownAuthority,
  INVALID_PURPOSE: "certificate specifies an incompatible key usage",
  SELF_SIGNED_CERT_IN_CHAIN: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: unknownAuthority,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: unknownAuthority,
};

const noHandshake = "first record does not look like a TLS handshake";
/** Map from the OpenSSL name of a locally detected handshake error to Go's message for that error. */
const reasons: Readonly<Record<string, string>> = {
  HTTP_REQUEST: noHandshake,
  NO_SHARED_CIPHER: "no cipher suite supported by both client and server",
  PACKET_LENGTH_TOO_LONG: noHandshake,
  PEER_DID_NOT_RETURN_A_CERTIFICATE: "client didn't provide a certificate",
  UNSUPPORTED_PROTOCOL: "client offered only unsupported versions",
  WRONG_VERSION_NUMBER: noHandshake,
};

/** The fields of a Node error that describe a TLS failure. */
export interface TlsError {
  readonly code?: string | undefined;
  readonly message: string;
}

/** Returns etcd's error text for a failed verification of the remote certificate. */
export function verificationFailure({ code = "", message }: TlsError): string {
  return `tls: failed to verify certificate: x509: ${verdicts[code] ?? message}`;
}

/** Returns etcd's error text for a Node TLS error, or the original message if it is not a TLS error. */
export function tlsFailure(error: TlsError): string {
  const { code = "", message } = error;
  if (verdicts[code] !== undefined) return verificationFailure(error);
  // Extract OpenSSL's reason. A write error has it only in the message, in lower case.
  const inMessage = /:SSL routines:[^:]*:([^:]+):/.exec(message)?.[1];
  const reason = /^ERR_SSL_(.+)$/.exec(code)?.[1] ?? inMessage?.toUpperCase().replaceAll(" ", "_");
  if (reason === undefined) return message;
  const alert = /(?:^|_)ALERT_(.+)$/.exec(reason)?.[1];
  if (alert !== undefined) return `remote error: tls: ${alerts[alert] ?? wordsOf(alert)}`;
  return `tls: ${reasons[reason] ?? wordsOf(reason)}`;
}

function wordsOf(name: string): string {
  return name.toLowerCase().replaceAll("_", " ");
}
