// The load process for etcd's own client: `etcd-load URL,URL`. It offers the compared loads of lib/load-process.js and stores/kvorum.js, and
// speaks the protocol of lib/driver.js. Clients are kept between loads; watches and the sessions of mutexes are opened before the clock starts.
package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const fillOutstanding = 1000

type load struct {
	Operation                                                          string
	Connected, Outstanding, Rate, Ms, Keys, ValueBytes, Watchers, Puts int
}

type result struct {
	Count     int       `json:"count"`
	TookMs    float64   `json:"tookMs"`
	CPUUs     float64   `json:"cpuUs"`
	Latencies []float64 `json:"latencies"`
}

var (
	background = context.Background()
	clients    []*clientv3.Client
)

func main() {
	loads := map[string]func(load) result{"fill": fill, "watch": watch, "lock": lock}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		asked := load{Connected: 1}
		check(json.Unmarshal(lines.Bytes(), &asked))
		resizeClients(asked.Connected)
		run, isKnown := loads[asked.Operation]
		if !isKnown {
			run = closedLoop
		}
		before := cpuUs()
		measured := run(asked)
		measured.CPUUs = cpuUs() - before
		check(json.NewEncoder(os.Stdout).Encode(measured))
	}
}

// Each client has connections of its own, and has used them.
func resizeClients(count int) {
	for len(clients) < count {
		client := must(clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ","), DialTimeout: 10 * time.Second}))
		must(client.Get(background, "first"))
		clients = append(clients, client)
	}
	for _, client := range clients[count:] {
		client.Close()
	}
	clients = clients[:count]
}

// Puts each key once.
func fill(asked load) result {
	value := asked.value()
	inParallel(fillOutstanding, asked.Keys, func(key int) { must(clients[0].Put(background, fmt.Sprint("key-", key), value)) })
	return result{Count: asked.Keys}
}

func closedLoop(asked load) result {
	value := asked.value()
	randoms := make([]*rand.Rand, asked.Outstanding)
	for i := range randoms {
		randoms[i] = rand.New(rand.NewSource(time.Now().UnixNano() + int64(i)))
	}
	latencies := make([][]float64, asked.Outstanding)
	start := time.Now()
	together(asked.Outstanding, func(i int) {
		client, random := clients[i%len(clients)], randoms[i]
		for asked.hasTime(start) {
			called, key := time.Now(), asked.key(random)
			switch {
			case asked.Operation == "transaction":
				must(client.Txn(background).Then(clientv3.OpPut("{"+key+"}/a", value), clientv3.OpPut("{"+key+"}/b", value)).Commit())
			case asked.Operation == "spanning":
				must(client.Txn(background).Then(clientv3.OpPut(key+"/a", value), clientv3.OpPut(asked.key(random)+"/b", value)).Commit())
			case asked.Operation == "transfer":
				transfer(client, key, asked.keyOtherThan(key, random), value)
			case asked.Operation == "put":
				must(client.Put(background, key, value))
			default:
				must(client.Get(background, key))
			}
			latencies[i] = append(latencies[i], msSince(called))
		}
	}).Wait()
	tookMs, all := msSince(start), flatten(latencies)
	return result{Count: len(all), TookMs: tookMs, Latencies: all}
}

// Reads both keys in one request, and writes both if neither has changed. Otherwise it starts again.
func transfer(client *clientv3.Client, from string, to string, value string) {
	for {
		var unchanged []clientv3.Cmp
		for _, read := range must(client.Txn(background).Then(clientv3.OpGet(from), clientv3.OpGet(to)).Commit()).Responses {
			found := read.GetResponseRange().Kvs[0]
			unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(string(found.Key)), "=", found.ModRevision))
		}
		if must(client.Txn(background).If(unchanged...).Then(clientv3.OpPut(from, value), clientv3.OpPut(to, value)).Commit()).Succeeded {
			return
		}
	}
}

// The first client writes, and every watcher must get every put. With a rate, puts start on schedule and each event is timed; otherwise
// they run in a closed loop.
func watch(asked load) result {
	const prefix = "watched/"
	watching, cancel := context.WithCancel(background)
	defer cancel()
	watches := make([]clientv3.WatchChan, asked.Watchers)
	for i := range watches {
		watches[i] = clients[1+i%(len(clients)-1)].Watch(watching, prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		created := <-watches[i]
		check(created.Err())
	}
	start := time.Now()
	called := make([]atomic.Int64, asked.Puts)
	put := func(number int) {
		value := make([]byte, asked.ValueBytes)
		binary.BigEndian.PutUint32(value, uint32(number))
		called[number].Store(int64(time.Since(start)))
		must(clients[0].Put(background, fmt.Sprint(prefix, number), string(value)))
	}
	writing := together(1, func(int) {
		if asked.Rate == 0 {
			inParallel(asked.Outstanding, asked.Puts, put)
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
				calledAfter := time.Duration(called[binary.BigEndian.Uint32(event.Kv.Value)].Load())
				latencies[i] = append(latencies[i], msSince(start.Add(calledAfter)))
			}
		}
	}).Wait()
	writing.Wait()
	return result{Count: asked.Watchers * asked.Puts, TookMs: msSince(start), Latencies: flatten(latencies)}
}

// Counts handovers: acquisitions by another contender than the last holder.
func lock(asked load) result {
	mutexes := make([]*concurrency.Mutex, len(clients))
	for i := range mutexes {
		session := must(concurrency.NewSession(clients[i], concurrency.WithTTL(10)))
		defer session.Close()
		mutexes[i] = concurrency.NewMutex(session, "contended")
	}
	var holder, handovers atomic.Int64
	start := time.Now()
	together(len(mutexes), func(i int) {
		for asked.hasTime(start) {
			check(mutexes[i].Lock(background))
			if own := int64(i + 1); holder.Swap(own) != own {
				handovers.Add(1)
			}
			check(mutexes[i].Unlock(background))
		}
	}).Wait()
	return result{Count: int(handovers.Load()), TookMs: msSince(start)}
}

func (asked load) hasTime(start time.Time) bool {
	return time.Since(start) < time.Duration(asked.Ms)*time.Millisecond
}

func (asked load) value() string {
	value := make([]byte, asked.ValueBytes)
	rand.Read(value)
	return string(value)
}

func (asked load) key(random *rand.Rand) string {
	return fmt.Sprint("key-", random.Intn(asked.Keys))
}

func (asked load) keyOtherThan(key string, random *rand.Rand) string {
	for {
		if other := asked.key(random); other != key {
			return other
		}
	}
}

// Calls `each` with every number below `count`, with `outstanding` calls in flight.
func inParallel(outstanding int, count int, each func(int)) {
	var taken atomic.Int64
	together(outstanding, func(int) {
		for next := int(taken.Add(1) - 1); next < count; next = int(taken.Add(1) - 1) {
			each(next)
		}
	}).Wait()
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

func flatten(lists [][]float64) (all []float64) {
	for _, each := range lists {
		all = append(all, each...)
	}
	return all
}

func msSince(start time.Time) float64 {
	return time.Since(start).Seconds() * 1000
}

func cpuUs() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e3
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
