// A worker for the queue "invoices", over HTTP and with the standard library only. It runs one job at a time.
// It reads KVORUM_ENDPOINTS and KVORUM_AUTH_TOKEN. For TLS, begin each endpoint with https://, and name the
// authority's file in SSL_CERT_FILE.
package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	queue = "/queues/invoices/"
	// A hang-up could lose a job that is on its way. So a take is short, and a stop waits for it.
	take = "take?wait=2s&timeout=30s&attempts=2&keep=1h"
	// The worker gives up a job shortly before its timeout lets another worker have it.
	heldFor = 25 * time.Second
)

var (
	nodes   = strings.Split(cmp.Or(os.Getenv("KVORUM_ENDPOINTS"), "127.0.0.1:2379"), ",")
	current atomic.Uint32
	client  = http.Client{Timeout: 5 * time.Second}
)

// invoice is the work. It must return soon after ctx has ended.
func invoice(ctx context.Context, value []byte) (any, error) {
	var job struct {
		Order int64 `json:"order"`
		Cents int64 `json:"cents"`
		Pages int   `json:"pages"`
	}
	if err := json.Unmarshal(value, &job); err != nil {
		return nil, err
	}
	if job.Order <= 0 || job.Cents <= 0 {
		return nil, errors.New("the job needs an order and cents above 0")
	}
	select {
	case <-time.After(time.Duration(job.Pages) * time.Second): // This stands for slow work.
		return fmt.Sprintf("order %d: %d cents", job.Order, job.Cents), nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func main() {
	stopping, restore := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(stopping, restore) // A second signal ends the process.
	host, _ := os.Hostname()
	worker := url.QueryEscape(fmt.Sprintf("%s:%d", host, os.Getpid()))
	for stopping.Err() == nil {
		status, answer := post(stopping, take+"&worker="+worker, nil)
		if status == 0 || status == http.StatusNoContent {
			continue
		}
		var job struct {
			ID      string         `json:"id"`
			Receipt string         `json:"receipt"`
			Value   jsontext.Value `json:"value"`
		}
		if status != http.StatusOK || json.Unmarshal(answer, &job) != nil {
			log.Fatalf("cannot take a job: %s", answer)
		}
		receipt := "?receipt=" + url.QueryEscape(job.Receipt)
		ending, body := "release", []byte(nil)
		if stopping.Err() == nil {
			ending, body = run(job.Value, receipt)
		}
		ctx, cancel := context.WithTimeout(context.Background(), heldFor)
		if status, answer = post(ctx, ending+receipt, body); status != http.StatusOK {
			log.Printf("cannot end the job %s, which will run again: %s", job.ID, answer)
		}
		cancel()
		log.Printf("%s %s %s", job.ID, ending, body)
	}
}

// run extends the job while it runs, and returns the route and the body that end it.
func run(value []byte, receipt string) (string, []byte) {
	running, finish := context.WithCancel(context.Background())
	defer finish()
	held, lose := context.WithCancelCause(running)
	defer lose(nil)
	expiry := time.AfterFunc(heldFor, func() { lose(errors.New("no node has extended the job")) })
	defer expiry.Stop()
	go func() {
		// A cancelled job is extended, too, so that its group waits until it has stopped.
		for time.Sleep(time.Second); running.Err() == nil; time.Sleep(time.Second) {
			began := time.Now()
			if status, _ := post(running, "extend"+receipt, nil); status == http.StatusOK {
				expiry.Reset(heldFor - time.Since(began))
			} else {
				lose(errors.New("the job was cancelled or lost"))
			}
		}
	}()
	result, err := invoice(held, value)
	if err != nil {
		return "fail", []byte(err.Error())
	}
	body, err := json.Marshal(result)
	if err != nil {
		log.Printf("the job is done, but its result is no JSON: %v", err)
		return "done", nil
	}
	return "done", body
}

// post tries the nodes in turn, since a worker's routes are safe to repeat. The status is 0 if ctx has ended first.
func post(ctx context.Context, route string, body []byte) (int, []byte) {
	for {
		at := current.Load()
		status, answer, err := postTo(nodes[int(at)%len(nodes)], route, body)
		if err == nil && status < 500 && status != http.StatusTooManyRequests {
			return status, answer
		}
		log.Print(cmp.Or(err, errors.New(string(answer))))
		current.CompareAndSwap(at, at+1)
		select {
		case <-time.After(time.Second / 2):
		case <-ctx.Done():
			return 0, []byte("no node has answered")
		}
	}
}

func postTo(node, route string, body []byte) (int, []byte, error) {
	if !strings.Contains(node, "://") {
		node = "http://" + node
	}
	request, err := http.NewRequest(http.MethodPost, node+queue+route, bytes.NewReader(body))
	if err != nil {
		log.Fatalf("KVORUM_ENDPOINTS is invalid: %v", err)
	}
	if token := os.Getenv("KVORUM_AUTH_TOKEN"); token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	return response.StatusCode, answer, err
}
