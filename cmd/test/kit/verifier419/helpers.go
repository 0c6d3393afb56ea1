package verifier419

import (
	"errors"
	"fmt"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
)

type argument uint8

const (
	argAny argument = iota
	argContext
	argMap
	argKey
	argValue
	// argInput and argOutput are memory whose size is the next argument.
	argInput
	argOutput
	argSize
	argSizeOrZero
)

type helpers map[asm.BuiltinFunc][]argument

// These tables have the helpers of Linux 4.19 that Mooring uses, from kernel/trace/bpf_trace.c and net/core/filter.c.
var (
	commonHelpers = helpers{
		asm.FnMapLookupElem:     {argMap, argKey},
		asm.FnMapUpdateElem:     {argMap, argKey, argValue, argAny},
		asm.FnMapDeleteElem:     {argMap, argKey},
		asm.FnKtimeGetNs:        {},
		asm.FnGetPrandomU32:     {},
		asm.FnGetSmpProcessorId: {},
		asm.FnTailCall:          {argContext, argMap, argAny},
		asm.FnPerfEventOutput:   {argContext, argMap, argAny, argInput, argSizeOrZero},
	}
	tracingHelpers = helpers{
		asm.FnProbeRead:          {argOutput, argSizeOrZero, argAny},
		asm.FnProbeReadStr:       {argOutput, argSizeOrZero, argAny},
		asm.FnProbeWriteUser:     {argAny, argInput, argSize},
		asm.FnGetCurrentPidTgid:  {},
		asm.FnGetCurrentCgroupId: {},
		asm.FnGetCurrentTask:     {},
	}
	classifierHelpers = helpers{
		asm.FnSkbLoadBytes:         {argContext, argAny, argOutput, argSize},
		asm.FnSkbLoadBytesRelative: {argContext, argAny, argOutput, argSize, argAny},
		asm.FnSkbStoreBytes:        {argContext, argAny, argInput, argSize, argAny},
		asm.FnSkbPullData:          {argContext, argAny},
		asm.FnSkbChangeTail:        {argContext, argAny, argAny},
		asm.FnL3CsumReplace:        {argContext, argAny, argAny, argAny, argAny},
		asm.FnL4CsumReplace:        {argContext, argAny, argAny, argAny, argAny},
		asm.FnCloneRedirect:        {argContext, argAny, argAny},
		asm.FnRedirect:             {argAny, argAny},
		asm.FnGetHashRecalc:        {argContext},
		asm.FnGetSocketCookie:      {argContext},
		asm.FnSkbCgroupId:          {argContext},
		asm.FnSkbAncestorCgroupId:  {argContext, argAny},
		asm.FnGetCgroupClassid:     {argContext},
		asm.FnCsumUpdate:           {argContext, argAny},
	}
)

func (v *verifier) call(s *state, helper asm.BuiltinFunc) error {
	arguments, ok := commonHelpers[helper]
	if !ok && v.kind == ebpf.SchedCLS {
		arguments, ok = classifierHelpers[helper]
	} else if !ok {
		arguments, ok = tracingHelpers[helper]
	}
	if !ok {
		return fmt.Errorf("%v is not in the list of helpers that Linux 4.19 offers to %v programs", helper, v.kind)
	}

	for i := range arguments {
		if err := s.pass(arguments, i); err != nil {
			return fmt.Errorf("argument %d: %w", i+1, err)
		}
	}

	result := plain(anyNumber)
	switch helper {
	case asm.FnMapLookupElem:
		v.lookups++
		result = value{kind: entryOrNull, of: s.registers[asm.R1].of, lookup: v.lookups, number: exactly(0)}
	case asm.FnProbeReadStr:
		result.number = anyNumber.given(asm.JLE, exactly(s.registers[asm.R2].high))
	case asm.FnTailCall:
		result = value{}
	}

	for r := asm.R1; r <= asm.R5; r++ {
		s.set(r, value{})
	}

	s.set(asm.R0, result)
	return nil
}

// pass checks one argument of a helper.
func (s *state) pass(arguments []argument, i int) error {
	r := asm.R1 + asm.Register(i)
	v, err := s.register(r)
	if err != nil {
		return err
	}

	switch kind := arguments[i]; kind {
	case argContext, argMap:
		if kind == argContext && v.kind != contextPointer || kind == argMap && v.kind != mapPointer {
			return errors.New("has the wrong type")
		}
	case argKey:
		return s.passMemory(v, int64(s.registers[asm.R1].of.KeySize), false)
	case argValue:
		return s.passMemory(v, int64(s.registers[asm.R1].of.ValueSize), false)
	case argSize, argSizeOrZero:
		if v.kind != plainNumber || v.signedLow < 0 || v.high >= maxOffset {
			return errors.New("is a size without bounds")
		}
		if kind == argSize && v.low == 0 {
			return errors.New("is a size that may be 0")
		}
		// With a variable size, the helper may leave some bytes as they are.
		return s.passMemory(s.registers[r-1], int64(v.high), arguments[i-1] == argOutput && v.isConstant())
	}
	return nil
}

func (s *state) passMemory(p value, size int64, overwritten bool) error {
	if err := p.reaches(0, size); err != nil || p.kind != stackPointer {
		return err
	}

	for at := p.offset; at < p.offset+size; at++ {
		var err error
		if overwritten {
			err = s.store(at, 1, plain(anyNumber))
		} else if _, err = s.fetch(at, 1); err == nil {
			i, b := locate(at)
			s.stack[i].bytes[b] = byteAny // even an input is no longer known to be 0
		}
		if err != nil {
			return err
		}
	}
	return nil
}
