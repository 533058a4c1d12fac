export { type Assessment, assessCluster, nameOf } from "./assess-cluster.ts";
export { ClusterView } from "./cluster-view.tsx";
export { DoctorView } from "./doctor-view.tsx";
