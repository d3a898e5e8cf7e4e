package cronjob

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Parse reads a schedule as a Kubernetes CronJob does: five fields (minute, hour, day of month, month, day of week), or one of @yearly,
// @annually, @monthly, @weekly, @daily, @midnight and @hourly. If both day fields are restricted, either may match. Sunday is 0 or 7.
// "@every 90m" returns an Every; the minimum interval is one second. Unlike a CronJob, Parse also
// takes L as a day of month: "0 3 L * *" ticks on the last day of each month. Anything else is an
// error, and so is a date that does not exist.
//
// The time zone is Job.TimeZone. When its clocks change, a fixed time such as "30 2 * * *" ticks once: at the end of the gap if it is
// skipped, and the first time if it is repeated. A schedule with * in its minute or hour, or with all hours, follows the clock: it has no
// ticks in a skipped hour, and keeps ticking through a repeated one.
func Parse(text string) (Schedule, error) {
	schedule, err := parseSchedule(text)
	if err != nil {
		return nil, fmt.Errorf("cronjob: schedule %q: %w", text, err)
	}
	return schedule, nil
}

const giveFiveFields = "give five (minute, hour, day of month, month, day of week), without spaces in a list"

func parseSchedule(text string) (Schedule, error) {
	words := strings.Fields(text)
	switch {
	case len(words) == 0:
		return nil, errors.New(`it is empty: give five fields such as "30 2 * * *", or a macro such as @daily`)
	case strings.Contains(text, "TZ="):
		return nil, errors.New("it names a time zone: give the zone in Job.TimeZone")
	case words[0] == "@every":
		return parseEvery(strings.Join(words[1:], " "))
	case strings.HasPrefix(words[0], "@"):
		return parseMacro(text)
	case len(words) == 1:
		return nil, errors.New("it has 1 field: " + giveFiveFields)
	case len(words) != len(cronFields):
		return nil, fmt.Errorf("it has %d fields: %s", len(words), giveFiveFields)
	default:
		return parseFields(text, words)
	}
}

func parseEvery(text string) (Schedule, error) {
	switch interval, err := time.ParseDuration(text); {
	case err != nil:
		return nil, fmt.Errorf("%q is not an interval: give one such as 90m or 1h30m, in the units h, m and s", text)
	case interval < time.Second:
		return nil, fmt.Errorf("the interval is %v: give at least 1s", interval)
	default:
		return Every(interval), nil
	}
}

func parseMacro(text string) (Schedule, error) {
	c, err := newCalendar(text, strings.TrimSpace(text))
	if err != nil {
		return nil, errors.New("it is not a known macro: " +
			"give just @yearly, @annually, @monthly, @weekly, @daily, @midnight or @hourly, or @every with an interval")
	}
	return c, nil
}

func parseFields(text string, words []string) (Schedule, error) {
	var lists []string
	for i, field := range cronFields {
		list, err := field.standardList(words[i])
		if err != nil {
			return nil, fmt.Errorf("in the %s, %w", field.name, err)
		}
		lists = append(lists, list)
	}
	c, err := newCalendar(text, strings.Join(lists, " "))
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(strings.Split(words[2], ","), isLastDay) {
		c.monthEnds = monthEndsOf(c.readings)
	}
	if c.nextReading(time.Unix(0, 0).UTC()).IsZero() {
		return nil, errors.New("it never ticks, because none of its months has such a day: give an earlier day or another month. " +
			"For a job that runs only on demand, give any valid schedule, set Suspend, and use Trigger")
	}
	if minuteAndHour := words[0] + words[1]; strings.ContainsAny(minuteAndHour, "*?") {
		c.followsClock = true
	}
	return c, nil
}

// cronField checks a field before the library robfig/cron parses it. The library accepts some mistakes, such as "9," and "*-5", and its
// errors give no remedy.
type cronField struct {
	name     string
	min, max int
	// names has the name of each value, starting with min.
	names []string
}

const dayOfMonth, dayOfWeek = "day of month", "day of week"

var cronFields = [...]cronField{
	{name: "minute", min: 0, max: 59},
	{name: "hour", min: 0, max: 23},
	{name: dayOfMonth, min: 1, max: 31},
	{name: "month", min: 1, max: 12, names: strings.Fields("jan feb mar apr may jun jul aug sep oct nov dec")},
	{name: dayOfWeek, min: 0, max: 7, names: strings.Fields("sun mon tue wed thu fri sat")},
}

// standardList returns the text of a field in a form that the library takes.
func (f cronField) standardList(list string) (string, error) {
	var items []string
	for item := range strings.SplitSeq(list, ",") {
		if item == "" {
			return "", fmt.Errorf("the list %q has an empty item: give a value on both sides of each comma, without spaces", list)
		}
		standard, err := f.standardItem(item)
		if err != nil {
			return "", err
		}
		items = append(items, standard)
	}
	return strings.Join(items, ","), nil
}

func isLastDay(item string) bool { return strings.EqualFold(item, "L") }

func (f cronField) standardItem(item string) (string, error) {
	if f.name == dayOfMonth && isLastDay(item) {
		return "31", nil // calendar.monthEnds adds the last days of the shorter months.
	}
	span, stepText, hasStep := strings.Cut(item, "/")
	step, isNumber := wholeNumber(stepText)
	switch {
	case !hasStep:
		step = 1
	case !isNumber || step == 0:
		return "", fmt.Errorf("%q has no valid step: give a number from 1 to %d after the slash", item, f.max)
	}
	if span == "*" || span == "?" {
		return item, nil
	}

	firstText, lastText, isRange := strings.Cut(span, "-")
	if !isRange {
		lastText = firstText
	}
	first, hasFirst := f.value(firstText)
	last, hasLast := f.value(lastText)
	switch {
	case !hasFirst || !hasLast:
		return "", fmt.Errorf("%q is not one of its values or a range of them: give %s", span, f.values())
	case first > last:
		return "", fmt.Errorf("the range %q runs backwards: give the list %q to wrap around", item, f.wrapAround(first, last, step))
	case f.name == dayOfWeek && last == 7:
		return daysToSunday(first, step), nil
	default:
		return item, nil
	}
}

// wrapAround lists the values of a range that passes the end of the field, such as sat-sun.
func (f cronField) wrapAround(first, last, step int) string {
	period := cmp.Or(len(f.names), f.max-f.min+1) // A week has eight numbers, but seven names.
	var list []string
	for value := first; value <= last+period; value += step {
		if i := (value - f.min) % period; len(f.names) > 0 {
			list = append(list, f.names[i])
		} else {
			list = append(list, strconv.Itoa(f.min+i))
		}
	}
	return strings.Join(list, ",")
}

func (f cronField) value(text string) (_ int, isValid bool) {
	if i := slices.Index(f.names, strings.ToLower(text)); i >= 0 {
		return f.min + i, true
	}
	n, isNumber := wholeNumber(text)
	return n, isNumber && f.min <= n && n <= f.max
}

// values describes the valid values of the field, for an error message.
func (f cronField) values() string {
	numbers := fmt.Sprintf("numbers from %d to %d", f.min, f.max)
	switch {
	case f.name == dayOfMonth:
		return numbers + ", or just L for the last day"
	case len(f.names) == 0:
		return numbers
	default:
		return fmt.Sprintf("%s, or names from %s to %s", numbers, f.names[0], f.names[len(f.names)-1])
	}
}

// wholeNumber parses a number without a sign. The limit of 30 bits lets the sum of two results fit an int.
func wholeNumber(text string) (_ int, isNumber bool) {
	n, err := strconv.ParseUint(text, 10, 30)
	return int(n), err == nil
}

// daysToSunday lists the days of a range that ends with 7, because the library knows Sunday only as 0.
func daysToSunday(first, step int) string {
	var days []string
	for day := first; day <= 7; day += step {
		days = append(days, strconv.Itoa(day%7))
	}
	return strings.Join(days, ",")
}
