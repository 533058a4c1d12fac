/**
 * Why a TLS connection did not come about, in the words of etcd's log, which operators know and their alerts look for:
 * "remote error" is what the other side said, everything else is this side's verdict.
 */

/** Alerts of the other side by OpenSSL's names, where Go's words differ from these. */
const alerts: Readonly<Record<string, string>> = {
  CERTIFICATE_EXPIRED: "expired certificate",
  CERTIFICATE_REVOKED: "revoked certificate",
  CERTIFICATE_UNKNOWN: "unknown certificate",
  DECRYPT_ERROR: "error decrypting message",
  PROTOCOL_VERSION: "protocol version not supported",
  UNKNOWN_CA: "unknown certificate authority",
};

const unknownAuthority = "certificate signed by unknown authority";
/** Verdicts of OpenSSL on a certificate. */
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
/** Faults that this side finds in a handshake, by OpenSSL's names. */
const reasons: Readonly<Record<string, string>> = {
  HTTP_REQUEST: noHandshake,
  NO_SHARED_CIPHER: "no cipher suite supported by both client and server",
  PACKET_LENGTH_TOO_LONG: noHandshake,
  PEER_DID_NOT_RETURN_A_CERTIFICATE: "client didn't provide a certificate",
  UNSUPPORTED_PROTOCOL: "client offered only unsupported versions",
  WRONG_VERSION_NUMBER: noHandshake,
};

/** An error as Node gives it; of its class only these matter. */
export interface TlsError {
  readonly code?: string | undefined;
  readonly message: string;
}

/** Returns etcd's words for OpenSSL's verdict on the certificate that the other side has shown. */
export function verificationFailure({ code = "", message }: TlsError): string {
  return `tls: failed to verify certificate: x509: ${verdicts[code] ?? message}`;
}

/** Returns etcd's words for an error that Node gave; its own message where that is no error of TLS. */
export function tlsFailure(error: TlsError): string {
  const { code = "", message } = error;
  if (verdicts[code] !== undefined) return verificationFailure(error);
  // OpenSSL's name of what went wrong. An error while writing has it in its message alone, in small letters.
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
