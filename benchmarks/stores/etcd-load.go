// Load for etcd by its own client. Reads what to do from standard input, a line of JSON each, such as
// {"operation":"put","outstanding":100,"ms":500,"keys":1000,"valueBytes":100,"zipf":false}, and answers each with a line of JSON: how long each
// operation took, milliseconds, and the processor time of this process, microseconds. Its load is that of load.js.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// Of the operations of a mixed load.
const readShare = 0.9

type load struct {
	Operation   string
	Outstanding int
	Ms          int
	Keys        int
	ValueBytes  int
	Zipf        bool
}

type result struct {
	TookMs    float64   `json:"tookMs"`
	CPUUs     float64   `json:"cpuUs"`
	Latencies []float64 `json:"latencies"`
}

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ","), DialTimeout: 10 * time.Second})
	check(err)
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var asked load
		check(json.Unmarshal(lines.Bytes(), &asked))
		text, err := json.Marshal(run(client, asked))
		check(err)
		fmt.Println(string(text))
	}
}

func run(client *clientv3.Client, asked load) result {
	value := strings.Repeat("A", asked.ValueBytes)
	randoms := make([]*rand.Rand, asked.Outstanding)
	for i := range randoms {
		randoms[i] = rand.New(rand.NewSource(time.Now().UnixNano() + int64(i)))
	}
	start, cpu := time.Now(), cpuUs()
	end := start.Add(time.Duration(asked.Ms) * time.Millisecond)
	latencies := make([][]float64, asked.Outstanding)
	var done sync.WaitGroup
	for i := range latencies {
		done.Add(1)
		go func(i int) {
			defer done.Done()
			random := randoms[i]
			for now := time.Now(); now.Before(end); {
				var err error
				if asked.Operation == "put" || (asked.Operation == "mixed" && random.Float64() >= readShare) {
					_, err = client.Put(context.Background(), asked.key(random), value)
				} else {
					_, err = client.Get(context.Background(), asked.key(random))
				}
				check(err)
				after := time.Now()
				latencies[i] = append(latencies[i], float64(after.Sub(now).Microseconds())/1000)
				now = after
			}
		}(i)
	}
	done.Wait()
	all := []float64{}
	for _, each := range latencies {
		all = append(all, each...)
	}
	return result{TookMs: float64(time.Since(start).Microseconds()) / 1000, CPUUs: cpuUs() - cpu, Latencies: all}
}

func (asked load) key(random *rand.Rand) string {
	if asked.Zipf {
		return fmt.Sprintf("key-%d", int(math.Pow(float64(asked.Keys), random.Float64()))-1)
	}
	return fmt.Sprintf("key-%d", random.Intn(asked.Keys))
}

func cpuUs() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e3
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
