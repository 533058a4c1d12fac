/**
 * Kubernetes objects of many kinds, to store through a real kube-apiserver. Together they cover every field type that
 * has a special JSON encoding.
 */

const labels = { app: "web" };
const selector = { matchLabels: labels };
const storage = { storage: "1Gi" };

const podSpec = {
  containers: [
    {
      name: "web",
      image: "web:1",
      env: [{ name: "EMPTY" }, { name: "MODE", valueFrom: { configMapKeyRef: { name: "web", key: "mode" } } }],
      ports: [{ name: "http", containerPort: 80 }],
      resources: { limits: { cpu: "500m", memory: "128Mi" } },
      livenessProbe: { httpGet: { port: "http" } },
      securityContext: { runAsUser: 0, privileged: false },
    },
  ],
  serviceAccountName: "web",
  securityContext: { supplementalGroups: [0, 1000] },
  volumes: [{ name: "scratch", emptyDir: {} }],
};
const template = { metadata: { labels }, spec: podSpec };
const job = { template: { spec: { ...podSpec, restartPolicy: "Never" } }, backoffLimit: 0 };

const contents: Readonly<Record<string, object>> = {
  "v1 ServiceAccount": {},
  "v1 ConfigMap": { data: { mode: "größer\n\x1b[2J", empty: "" }, binaryData: { bytes: "AP8=" } },
  "v1 Secret": { stringData: { password: "hunter2" } },
  "v1 Pod": { spec: podSpec },
  "v1 Service": { spec: { selector: labels, ports: [{ port: 80, targetPort: "http" }] } },
  "v1 Node": { spec: { taints: [{ key: "new", effect: "NoSchedule" }] } },
  "v1 Event": { involvedObject: { kind: "Pod", namespace: "default", name: "web" }, reason: "Started" },
  "v1 PersistentVolume": { spec: { capacity: storage, accessModes: ["ReadWriteOnce"], hostPath: { path: "/data" } } },
  "v1 PersistentVolumeClaim": { spec: { accessModes: ["ReadWriteOnce"], resources: { requests: storage } } },
  "v1 LimitRange": { spec: { limits: [{ type: "Container", max: { cpu: "2" } }] } },
  "apps/v1 Deployment": { spec: { replicas: 0, selector, template } },
  "apps/v1 StatefulSet": { spec: { selector, template } },
  "apps/v1 DaemonSet": { spec: { selector, template } },
  "apps/v1 ReplicaSet": { spec: { selector, template } },
  "apps/v1 ControllerRevision": { revision: 1, data: { spec: { template } } },
  "batch/v1 Job": { spec: job },
  "batch/v1 CronJob": { spec: { schedule: "0 3 * * *", jobTemplate: { spec: job } } },
  "autoscaling/v2 HorizontalPodAutoscaler": {
    spec: { maxReplicas: 3, scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "web" } },
  },
  "policy/v1 PodDisruptionBudget": { spec: { selector, maxUnavailable: 0 } },
  "networking.k8s.io/v1 Ingress": { spec: { rules: [{ host: "web.example" }] } },
  "networking.k8s.io/v1 NetworkPolicy": { spec: { podSelector: {}, ingress: [{ ports: [{ port: 80 }] }] } },
  "storage.k8s.io/v1 StorageClass": { provisioner: "example.com/disk" },
};

/** A list for `kubectl apply`. Each object is named `web`. */
export const sampleObjects: object = {
  apiVersion: "v1",
  kind: "List",
  items: Object.entries(contents).map(([type, content]) => {
    const [apiVersion, kind] = type.split(" ");
    return { apiVersion, kind, metadata: { name: "web", labels }, ...content };
  }),
};
