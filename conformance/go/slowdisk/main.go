// Command slowdisk shows a directory at a mount point, where each read that misses the system's cache takes a
// millisecond, as on a cloud disk. Opening a file drops its cache. The mount ends when the input is closed.
package main

import (
	"fmt"
	"io"
	"log"
	"os"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

type slow struct{ fuse.RawFileSystem }

func (s slow) Read(cancel <-chan struct{}, input *fuse.ReadIn, buffer []byte) (fuse.ReadResult, fuse.Status) {
	time.Sleep(time.Millisecond)
	return s.RawFileSystem.Read(cancel, input, buffer)
}

func main() {
	directory, mountPoint := os.Args[1], os.Args[2]
	root, err := fs.NewLoopbackRoot(directory)
	if err != nil {
		log.Fatal(err)
	}
	hour := time.Hour
	files := fs.NewNodeFS(root, &fs.Options{AttrTimeout: &hour, EntryTimeout: &hour})
	server, err := fuse.NewServer(slow{files}, mountPoint, &fuse.MountOptions{
		DirectMount:              true,
		DisableXAttrs:            true,
		ExplicitDataCacheControl: true,
		DisabledCapabilities:     fuse.CAP_PASSTHROUGH,
	})
	if err != nil {
		log.Fatal(err)
	}
	go server.Serve()
	fmt.Println("mounted")
	io.Copy(io.Discard, os.Stdin)
	syscall.Unmount(mountPoint, syscall.MNT_DETACH)
}
