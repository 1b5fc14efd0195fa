//go:build client35

package main

func recentChecks() []check { return nil }
