export { simulateOperator } from "./simulate-operator.ts";
