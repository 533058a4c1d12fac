export type { AuthTokenConfig } from "./auth-token.ts";
export { openSslCipherName } from "./cipher-suites.ts";
export type { Compat, LegacyCompat } from "./compat.ts";
export { isLegacy, reportedVersions } from "./compat.ts";
export type { DiscoveryConfig, V3DiscoveryConfig } from "./discovery-config.ts";
export type { Feature } from "./feature-gates.ts";
export { type FlagKind, type FlagRow, flagRows } from "./flag-table.ts";
export { inUnit, parseFlagValue } from "./flag-value.ts";
export { type GatewayConfig, gatewayUsage, parseGatewayCommand } from "./gateway-command.ts";
export type { BuildInfo } from "./help.ts";
export { usageText } from "./help.ts";
export type { JournalConfig } from "./journal-config.ts";
export type { ConfigInput, ConfigResult } from "./parse-config.ts";
export { parseConfig } from "./parse-config.ts";
export { type PodConfig, readPodConfig } from "./pod-config.ts";
export type {
  AutoCompaction,
  ClientListenUrl,
  Dialect,
  LogConfig,
  ServerConfig,
} from "./server-config.ts";
export { parseSubcommandLine, splitListFlag } from "./subcommand-line.ts";
