//go:build envtest

package baddays

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/ndyakov/go-redlock/internal/testkit/apiserver"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// These incidents meet further kube-apiservers of the shared cluster. Operators reach those peers through a load balancer, and the test
// still has the shared server.
var (
	rollingUpgrade   = &incident{addPeers: addGracefulPeers, happen: (*controlPlane).upgradePeers}
	peerLosesEtcd    = &incident{addPeers: addPeerWithEtcdProxy("--etcd-servers="), happen: (*controlPlane).cutOffEtcd}
	etcdIsSlow       = &incident{addPeers: addPeerWithEtcdProxy("--etcd-servers="), happen: (*controlPlane).delayEtcd}
	eventsEtcdIsAway = &incident{addPeers: addPeerWithEtcdProxy("--etcd-servers-overrides=/events#"), happen: (*controlPlane).loseEventsEtcd}
	peerHasANewCA    = &incident{addPeers: addPeerWithOwnCA, happen: (*controlPlane).replaceCA}
	peerIsFrozen     = &incident{addPeers: addPlainPeer, happen: (*controlPlane).freezePeer}
)

// shutdownDelay is the time for which a server still serves after SIGTERM, while its /readyz fails.
const shutdownDelay = 5 * time.Second

func addPlainPeer(t *testing.T, p *controlPlane) { p.addPeer(p.StartPeer(t)) }

func addGracefulPeers(t *testing.T, p *controlPlane) {
	for range 2 {
		p.addPeer(p.StartPeer(t, "--shutdown-delay-duration="+shutdownDelay.String(), "--shutdown-watch-termination-grace-period=2s"))
	}
}

// addPeerWithEtcdProxy appends the proxy's address to flag.
func addPeerWithEtcdProxy(flag string) func(*testing.T, *controlPlane) {
	return func(t *testing.T, p *controlPlane) {
		p.toEtcd = redistest.NewProxy(t, p.ControlPlane.Etcd.URL.Host)
		p.addPeer(p.StartPeer(t, flag+"http://"+p.toEtcd.Addr()))
	}
}

// addPeerWithOwnCA leaves the balancer with the shared server. kube-apiserver makes a CA if its folder has no certificate.
func addPeerWithOwnCA(t *testing.T, p *controlPlane) {
	p.peers = append(p.peers, p.StartPeer(t, "--cert-dir="+p.dir))
}

// addPeer leads the operators to the first peer.
func (p *controlPlane) addPeer(peer *apiserver.Peer) {
	p.peers = append(p.peers, peer)
	p.balancer.Retarget(p.peers[0].Addr)
}

// upgradePeers does not start the second peer again, because no operator would use it.
func (p *controlPlane) upgradePeers() error {
	first, second := p.peers[0], p.peers[1]
	p.balancer.Retarget(second.Addr)
	if err := first.Shutdown(); err != nil {
		return err
	}
	p.pass(10 * time.Second)
	if err := first.Start(); err != nil {
		return err
	}
	p.pass(5 * time.Second)
	p.balancer.Retarget(first.Addr)
	return second.Shutdown()
}

// cutOffEtcd has no end. The balancer leaves open connections alone, and leads new ones to the shared server.
func (p *controlPlane) cutOffEtcd() error {
	p.toEtcd.Hold(redistest.Both)
	p.balancer.Retarget(p.ControlPlane.APIServer.HostPort())
	return nil
}

// delayEtcd just exceeds the 2 s that /livez gives to etcd.
func (p *controlPlane) delayEtcd() error {
	defer delay(p.toEtcd, 2100*time.Millisecond)()
	p.pass(40 * time.Second)
	return nil
}

// loseEventsEtcd is over when the server is back. The etcd for events stays away.
func (p *controlPlane) loseEventsEtcd() error {
	p.toEtcd.Refuse()
	p.pass(30 * time.Second)
	p.balancer.Refuse()
	p.wait(2 * time.Second)
	p.balancer.Accept()
	return nil
}

func (p *controlPlane) replaceCA() error {
	config, err := clientcmd.LoadFromFile(p.kubeconfig)
	if err != nil {
		return err
	}
	for _, cluster := range config.Clusters {
		if cluster.CertificateAuthorityData, err = os.ReadFile(filepath.Join(p.dir, "apiserver.crt")); err != nil {
			return err
		}
	}
	p.balancer.Retarget(p.peers[0].Addr)
	p.balancer.Cut()
	return clientcmd.WriteToFile(*config, p.kubeconfig)
}

// freezePeer has no end. It returns when each leader has a renewal that hangs.
func (p *controlPlane) freezePeer() error {
	defer p.wait(retryPeriod + time.Second)
	return p.peers[0].Stop()
}
