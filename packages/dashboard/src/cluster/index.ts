export { type Assessment, assessCluster, nameOf } from "./assess-cluster.ts";
export { ClusterView } from "./cluster-view.tsx";
