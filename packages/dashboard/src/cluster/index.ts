export { type Assessment, assessCluster, nameOf, outageOf } from "./assess-cluster.ts";
export { ClusterView } from "./cluster-view.tsx";
export { DoctorView, useDiagnosis } from "./doctor-view.tsx";
