package cronjob_test

import (
	"fmt"
	"log"
	"time"

	"github.com/ndyakov/go-redlock/cronjob"
)

func ExampleParse() {
	schedule, err := cronjob.Parse("30 2 * * *")
	if err != nil {
		log.Fatal(err)
	}
	berlin, err := time.LoadLocation("Europe/Berlin") // a job has this as its TimeZone
	if err != nil {
		log.Fatal(err)
	}

	// On 28 March the clocks jump from 02:00 to 03:00.
	tick := time.Date(2027, time.March, 27, 0, 0, 0, 0, berlin)
	for range 3 {
		tick = schedule.Next(tick)
		fmt.Println(tick.Format("2 January 15:04 MST"))
	}

	_, err = cronjob.Parse("0 24 * * *")
	fmt.Println(err)
	// Output:
	// 27 March 02:30 CET
	// 28 March 03:00 CEST
	// 29 March 02:30 CEST
	// cronjob: schedule "0 24 * * *": in the hour, "24" is not one of its values or a range of them: give numbers from 0 to 23
}
