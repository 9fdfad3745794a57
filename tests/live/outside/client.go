// Calls an HTTPS service with the default client of net/http. Run it only in a drill: elsewhere it would call the internet.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"strings"
)

type parcel struct {
	ID, City, Host, Language string
	Grams                    int
}

func read(response *http.Response, err error, status int) parcel {
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()

	if response.StatusCode != status {
		log.Fatalf("the status is %d instead of %d", response.StatusCode, status)
	}
	if response.TLS == nil || len(response.TLS.VerifiedChains) == 0 {
		log.Fatal("no certificate was verified")
	}

	var answer parcel
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		log.Fatal(err)
	}
	return answer
}

func main() {
	body := strings.NewReader(`{"grams": 750, "to": {"city": "Malmö"}}`)
	response, err := http.Post("https://api.example.com/parcels", "application/json", body)
	created := read(response, err, http.StatusCreated)
	if !strings.HasPrefix(created.ID, "p_") || created != (parcel{ID: created.ID, Grams: 750, City: "Malmö"}) {
		log.Fatalf("wrong answer to POST: %+v", created)
	}

	response, err = http.Get("https://tracking.example.com/parcels/" + created.ID + "?language=sv")
	found := read(response, err, http.StatusOK)
	if found != (parcel{ID: created.ID, Host: "tracking.example.com", Language: "sv"}) {
		log.Fatalf("wrong answer to GET: %+v", found)
	}

	fmt.Println("verified", created.ID)
}
