package quorum

import "time"

// Votes are the answers to a phase in which every node says yes, says no, or fails.
type Votes struct {
	Tally
	Nodes []Vote
}

// Vote is the answer of one node.
type Vote struct {
	Answered bool
	Denied   bool          // The node executed the command, and said no.
	Err      error         // With an error, the node did not execute the command, or may not have.
	TTL      time.Duration // A node that denies may report this TTL of its key.
}

func (v *Votes) Init(nodes int) {
	v.Size, v.Nodes = nodes, make([]Vote, nodes)
}

// Count adds the answer of a node, and returns the verdict so far. After Close it replaces the failure of that node.
func (v *Votes) Count(node int, yes bool, err error) Verdict {
	n := &v.Nodes[node]
	if !n.Answered && n.Err != nil {
		v.Failed--
		n.Err = nil
	}
	n.Answered = true
	switch {
	case err != nil:
		v.Failed++
		n.Err = err
	case yes:
		v.Granted++
	default:
		v.Refused++
		n.Denied = true
	}
	return v.Verdict()
}

// Close returns the verdict of a phase that has ended. If it is undecided, all nodes that have not answered count as
// failed.
func (v *Votes) Close(why func(node int) error) Verdict {
	if v.Verdict() == Undecided {
		v.FailUnanswered(why)
	}
	return v.Verdict()
}

// FailUnanswered counts all nodes that have not answered as failed, with the error that why returns.
func (v *Votes) FailUnanswered(why func(node int) error) {
	for i := range v.Nodes {
		if n := &v.Nodes[i]; !n.Answered {
			v.Failed++
			n.Err = why(i)
		}
	}
}

// HeldFor returns how long another holder has the lease on a majority of the nodes, according to their answers.
func (v *Votes) HeldFor() time.Duration {
	ttls := make([]time.Duration, 0, len(v.Nodes))
	for _, n := range v.Nodes {
		if n.Denied {
			ttls = append(ttls, n.TTL)
		}
	}
	return Reached(ttls, len(v.Nodes))
}
