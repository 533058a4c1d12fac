export { plainPasswords } from "./api-member.ts";
