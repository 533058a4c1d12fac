export { type DerElement, derElements, derTags } from "./der.ts";
export { maySign } from "./go-compatible-verification.ts";
export { systemAndNodeAuthorities, systemAuthoritiesFile } from "./system-cas.ts";
export { TlsDialer, type TlsDialerOptions } from "./tls-dialer.ts";
export { tlsFailure } from "./tls-failure.ts";
export { explained, type KeyPair, pemBlocks, readCertificates, readKeyPair, usableCertificates } from "./tls-files.ts";
export { connectVerified, hasAlternativeName, type Verdict, verifyRemote } from "./verify-remote.ts";
export { WatchedFiles } from "./watched-files.ts";
