// The coordination loads through etcd's own client and its concurrency.Mutex: `etcd-load URL,URL`. See sides.js. kvorum-load.js does
// the same for Kvorum. Clients are kept between loads; watches and the sessions of mutexes are opened before the clock starts.
package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const keys = 100000

type load struct {
	Kind                                                       string
	Watchers, Clients, Puts, Outstanding, Rate, Ms, ValueBytes int
}

type result struct {
	PerSecond float64 `json:"perSecond"`
	P50Ms     float64 `json:"p50Ms"`
	P99Ms     float64 `json:"p99Ms"`
}

var (
	background = context.Background()
	writer     *clientv3.Client
	clients    []*clientv3.Client
)

func main() {
	writer = connect()
	loads := map[string]func(load) result{"watch": watch, "lock": lock, "put": write, "transaction": write}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var asked load
		check(json.Unmarshal(lines.Bytes(), &asked))
		for len(clients) < asked.Clients {
			clients = append(clients, connect())
		}
		check(json.NewEncoder(os.Stdout).Encode(loads[asked.Kind](asked)))
	}
}

func connect() *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ","), DialTimeout: 10 * time.Second})
	check(err)
	return client
}

// Every watcher must get every put. With a rate, puts start on schedule and each event is timed; otherwise they run flat out.
func watch(asked load) result {
	const prefix = "watched/"
	watching, cancel := context.WithCancel(background)
	defer cancel()
	watches := make([]clientv3.WatchChan, asked.Watchers)
	for i := range watches {
		watches[i] = clients[i%asked.Clients].Watch(watching, prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		created := <-watches[i]
		check(created.Err())
	}
	start := time.Now()
	called := make([]atomic.Int64, asked.Puts)
	put := func(number int) {
		value := make([]byte, asked.ValueBytes)
		binary.BigEndian.PutUint32(value, uint32(number))
		called[number].Store(int64(time.Since(start)))
		_, err := writer.Put(background, fmt.Sprint(prefix, number), string(value))
		check(err)
	}
	writing := together(1, func(int) {
		if asked.Rate == 0 {
			inParallel(asked.Outstanding, func(next int) bool { return next < asked.Puts }, put)
			return
		}
		together(asked.Puts, func(number int) {
			time.Sleep(time.Until(start.Add(time.Duration(number) * time.Second / time.Duration(asked.Rate))))
			put(number)
		}).Wait()
	})
	latencies := make([][]float64, asked.Watchers)
	together(asked.Watchers, func(i int) {
		for left := asked.Puts; left > 0; {
			response, isOpen := <-watches[i]
			check(response.Err())
			if !isOpen {
				check(fmt.Errorf("a watch has ended"))
			}
			left -= len(response.Events)
			if asked.Rate == 0 {
				continue
			}
			for _, event := range response.Events {
				took := time.Since(start) - time.Duration(called[binary.BigEndian.Uint32(event.Kv.Value)].Load())
				latencies[i] = append(latencies[i], took.Seconds()*1000)
			}
		}
	}).Wait()
	writing.Wait()
	measured := rateSince(start, asked.Watchers*asked.Puts)
	var all []float64
	for _, each := range latencies {
		all = append(all, each...)
	}
	if sort.Float64s(all); len(all) > 0 {
		measured.P50Ms, measured.P99Ms = all[len(all)/2], all[len(all)*99/100]
	}
	return measured
}

// A handover is an acquisition by another contender than the last holder.
func lock(asked load) result {
	mutexes := make([]*concurrency.Mutex, asked.Clients)
	for i := range mutexes {
		session, err := concurrency.NewSession(clients[i], concurrency.WithTTL(10))
		check(err)
		defer session.Close()
		mutexes[i] = concurrency.NewMutex(session, "contended")
	}
	var holder, handovers atomic.Int64
	start := time.Now()
	together(asked.Clients, func(i int) {
		for asked.hasTime(start) {
			check(mutexes[i].Lock(background))
			if own := int64(i + 1); holder.Swap(own) != own {
				handovers.Add(1)
			}
			check(mutexes[i].Unlock(background))
		}
	}).Wait()
	return rateSince(start, int(handovers.Load()))
}

func write(asked load) result {
	value := string(make([]byte, asked.ValueBytes))
	start := time.Now()
	count := inParallel(asked.Outstanding, func(int) bool { return asked.hasTime(start) }, func(int) {
		var err error
		tag := fmt.Sprintf("{%d}", rand.Intn(keys))
		if asked.Kind == "put" {
			_, err = writer.Put(background, tag+"/a", value)
		} else {
			_, err = writer.Txn(background).Then(clientv3.OpPut(tag+"/a", value), clientv3.OpPut(tag+"/b", value)).Commit()
		}
		check(err)
	})
	return rateSince(start, count)
}

func (asked load) hasTime(start time.Time) bool {
	return time.Since(start) < time.Duration(asked.Ms)*time.Millisecond
}

// Calls `each` with 0, 1, 2 and so on while `hasMore` allows it, with so many calls in flight. Returns the number of calls.
func inParallel(outstanding int, hasMore func(int) bool, each func(int)) int {
	var taken atomic.Int64
	together(outstanding, func(int) {
		for next := int(taken.Add(1) - 1); hasMore(next); next = int(taken.Add(1) - 1) {
			each(next)
		}
	}).Wait()
	// Each goroutine took one number in vain.
	return int(taken.Load()) - outstanding
}

func together(count int, each func(int)) *sync.WaitGroup {
	var done sync.WaitGroup
	done.Add(count)
	for i := 0; i < count; i++ {
		go func(i int) {
			defer done.Done()
			each(i)
		}(i)
	}
	return &done
}

func rateSince(start time.Time, count int) result {
	return result{PerSecond: float64(count) / time.Since(start).Seconds()}
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
