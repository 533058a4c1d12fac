{{- $name := include "etcd-ts.name" . }}
{{- $service := .Values.service | default dict }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
  annotations:
    # The volumes outlive `helm uninstall`. A new Service would have a new address, while DNS caches keep the old one.
    helm.sh/resource-policy: keep
    {{- with omit (include "etcd-ts.texts" $service.annotations | fromJson) "helm.sh/resource-policy" }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- with $service.type }}
  type: {{ . }}
  {{- end }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{- include "etcd-ts.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client{{ with $service.nodePort }}, nodePort: {{ . }}{{ end }} }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "etcd-ts.headless" . }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Members must resolve each other before they have a quorum.
  publishNotReadyAddresses: true
  selector: {{- include "etcd-ts.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
    - { name: metrics, port: 2381, targetPort: metrics }
