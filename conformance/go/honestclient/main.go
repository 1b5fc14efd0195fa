// Command honestclient runs the honest half of the suite guards: clients that are large, slow or many, and that a
// server must serve. Each case or pair needs a new server.
//
//	honestclient -list                              prints the cases as JSON
//	honestclient -endpoint HOST:PORT [-quick] NAME  runs a case, and prints its result as JSON
//	honestclient -endpoint HOST:PORT -quick A B     runs two cases as a pair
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
	freeBytes   = flag.Int("free-bytes", 0, "the part of the quota that the cases of a pair leave free")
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

func isPair() bool { return flag.NArg() == 2 }

// timeFactor extends the time limits and the leases of a pair. In etcd too, one case can delay the other for seconds.
func timeFactor() int {
	if isPair() {
		return 4
	}
	return 1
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
	switch {
	case *isList:
		printJSON(cases())
	case *isNearby:
		printJSON(runTrial(nearbySession))
	case isPair():
		printJSON(runTrial(runPair(caseNamed(flag.Arg(0)), caseNamed(flag.Arg(1)))))
	default:
		printJSON(runTrial(caseNamed(flag.Arg(0)).run))
	}
}

func caseNamed(name string) testCase {
	all := cases()
	index := slices.IndexFunc(all, func(one testCase) bool { return one.Name == name })
	if index < 0 {
		log.Fatalf("unknown case %q", name)
	}
	return all[index]
}
