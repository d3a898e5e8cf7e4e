module github.com/ndyakov/go-redlock/integrations/cron

go 1.25.0

require (
	github.com/alicebob/miniredis/v2 v2.40.0
	github.com/ndyakov/go-redlock v0.2.0
	github.com/redis/go-redis/v9 v9.20.1
	github.com/robfig/cron/v3 v3.0.1
	go.uber.org/goleak v1.3.0
)

require (
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/go-logr/logr v1.4.3 // indirect
	github.com/yuin/gopher-lua v1.1.1 // indirect
	go.uber.org/atomic v1.11.0 // indirect
	golang.org/x/sys v0.45.0 // indirect
)

replace github.com/ndyakov/go-redlock => ../..
