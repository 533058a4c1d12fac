// Package testserver takes the place of the package of that name in k8s.io/apiserver. Where that embeds Go's etcd,
// this starts the binary that ETCD_TS_BINARY names.
package testserver

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
)

// T is the part of a test that a member needs.
type T interface {
	Cleanup(func())
	Fatal(args ...any)
	TempDir() string
}

// RunEtcd starts a member for the rest of the test, and returns a client that records its calls. Of the settings that
// the tests change, it passes on the quota and the interval of progress notifications.
func RunEtcd(t T, changes ...func(*embed.Config)) *kubernetes.Client {
	settings := embed.NewConfig()
	for _, change := range changes {
		change(settings)
	}

	url := startMember(t,
		fmt.Sprint("--quota-backend-bytes=", settings.QuotaBackendBytes),
		fmt.Sprint("--watch-progress-notify-interval=", settings.WatchProgressNotifyInterval),
	)
	client, err := kubernetes.New(clientv3.Config{Endpoints: []string{url}, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })

	recorder := storagetesting.NewKubernetesRecorder(client.Kubernetes)
	client.Kubernetes, client.KV = recorder, storagetesting.NewKVRecorder(client.KV, recorder)
	return client
}

// startMember returns the client URL of a new member, once that is ready.
func startMember(t T, flags ...string) string {
	url := freeURL(t)
	flags = append(flags, "--unsafe-no-fsync", "--log-level=error", "--data-dir="+t.TempDir(),
		"--listen-client-urls="+url, "--advertise-client-urls="+url, "--listen-peer-urls=http://127.0.0.1:0")

	var log strings.Builder
	member := exec.Command(os.Getenv("ETCD_TS_BINARY"), flags...)
	member.Stderr = &log
	if err := member.Start(); err != nil {
		t.Fatal(err)
	}
	stop := func() {
		member.Process.Kill()
		member.Wait()
	}
	t.Cleanup(stop)

	prober := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if response, err := prober.Get(url + "/readyz"); err == nil {
			response.Body.Close()
			if response.StatusCode == http.StatusOK {
				return url
			}
		}
	}

	stop()
	t.Fatal("the member is not ready after a minute: ", log.String())
	return ""
}

func freeURL(t T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	return "http://" + listener.Addr().String()
}
