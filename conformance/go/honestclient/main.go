// Command honestclient runs the honest half of the suite guards: clients that are large, slow or many, and that a
// server must serve. Each case needs a new server.
//
//	honestclient -list                              prints the cases as JSON
//	honestclient -endpoint HOST:PORT [-quick] NAME  runs a case, and prints its result as JSON
package main

import (
	"encoding/json"
	"flag"
	"log"
	"os"
	"runtime/debug"
	"slices"
)

var (
	endpoint    = flag.String("endpoint", "", "the address of the server")
	tlsEndpoint = flag.String("tls-endpoint", "", "the address of the server's listener with TLS")
	isQuick     = flag.Bool("quick", false, "use the small sizes")
	isList      = flag.Bool("list", false, "print the cases")
	isNearby    = flag.Bool("nearby", false, "run the nearby session until the input ends")
)

// size returns the argument that belongs to the form of this run.
func size[T any](full, quick T) T {
	if *isQuick {
		return quick
	}
	return full
}

func printJSON(value any) {
	if err := json.NewEncoder(os.Stdout).Encode(value); err != nil {
		log.Fatal(err)
	}
}

func main() {
	flag.Parse()
	// Some cases hold gigabytes, which the default setting would double.
	debug.SetGCPercent(size(25, 100))
	all := cases()
	index := slices.IndexFunc(all, func(one testCase) bool { return one.Name == flag.Arg(0) })
	switch {
	case *isList:
		printJSON(all)
	case *isNearby:
		printJSON(runTrial(nearbySession))
	case index >= 0:
		printJSON(runTrial(all[index].run))
	default:
		log.Fatalf("unknown case %q", flag.Arg(0))
	}
}
