// Load for etcd by its own client. Reads what to do from standard input, a line of JSON each, such as
// {"operation":"put","connected":1,"outstanding":100,"ms":500,"keys":1000,"valueBytes":100,"zipf":false}, and answers each with a line of JSON: how long each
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

const fillers = 1000

type load struct {
	Operation   string
	Connected   int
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
	var clients []*clientv3.Client
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var asked load
		check(json.Unmarshal(lines.Bytes(), &asked))
		clients = resize(clients, int(math.Max(1, float64(asked.Connected))))
		if asked.Operation == "fill" {
			fill(clients[0], asked)
			fmt.Println("{}")
			continue
		}
		text, err := json.Marshal(run(clients, asked))
		check(err)
		fmt.Println(string(text))
	}
}

// Opens or closes clients until there are so many. Each has connections of its own, which it has used.
func resize(clients []*clientv3.Client, count int) []*clientv3.Client {
	for len(clients) < count {
		client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ","), DialTimeout: 10 * time.Second})
		check(err)
		_, err = client.Get(context.Background(), "first")
		check(err)
		clients = append(clients, client)
	}
	for _, client := range clients[count:] {
		client.Close()
	}
	return clients[:count]
}

// Puts each key once.
func fill(client *clientv3.Client, asked load) {
	value := asked.value()
	var done sync.WaitGroup
	for first := 0; first < fillers; first++ {
		done.Add(1)
		go func(first int) {
			defer done.Done()
			for key := first; key < asked.Keys; key += fillers {
				_, err := client.Put(context.Background(), fmt.Sprintf("key-%d", key), value)
				check(err)
			}
		}(first)
	}
	done.Wait()
}

func run(clients []*clientv3.Client, asked load) result {
	value := asked.value()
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
			client, random := clients[i%len(clients)], randoms[i]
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

func (asked load) value() string {
	value := make([]byte, asked.ValueBytes)
	rand.Read(value)
	return string(value)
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
