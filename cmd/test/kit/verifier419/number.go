package verifier419

import (
	"math"
	"math/bits"

	"github.com/cilium/ebpf/asm"
)

// number is what the verifier knows about 64 bits: their range with and without a sign, and single bits.
type number struct {
	low, high             uint64
	signedLow, signedHigh int64
	// ones are the bits that are set, and open those that are unknown.
	ones, open uint64
}

var anyNumber = withBits(0, math.MaxUint64)

func exactly(n uint64) number { return number{n, n, int64(n), int64(n), n, 0} }

// withBits returns a number whose ranges have not been narrowed yet.
func withBits(ones, open uint64) number {
	return number{0, math.MaxUint64, math.MinInt64, math.MaxInt64, ones &^ open, open}
}

func (n number) isConstant() bool { return n.open == 0 }

func (n number) includes(o number) bool {
	return n.low <= o.low && n.high >= o.high && n.signedLow <= o.signedLow && n.signedHigh >= o.signedHigh &&
		o.open&^n.open == 0 && o.ones&^n.open == n.ones
}

// narrowed lets the bits and the two ranges restrict each other.
func (n number) narrowed() number {
	const sign = 1 << 63
	n.low = max(n.low, n.ones)
	n.high = min(n.high, n.ones|n.open)
	n.signedLow = max(n.signedLow, int64(n.ones|n.open&sign))
	n.signedHigh = min(n.signedHigh, int64(n.ones|n.open&^sign))
	if n.signedLow >= 0 || n.signedHigh < 0 {
		n.low = max(n.low, uint64(n.signedLow))
		n.high = min(n.high, uint64(n.signedHigh))
	} else if n.high < sign {
		n.high = min(n.high, uint64(n.signedHigh))
	} else if n.low >= sign {
		n.low = max(n.low, uint64(n.signedLow))
	}

	if n.low&sign == n.high&sign {
		n.signedLow = int64(n.low)
		n.signedHigh = int64(n.high)
	}

	varying := uint64(1)<<bits.Len64(n.low^n.high) - 1
	n.open &= varying
	n.ones = (n.ones | n.low&^varying) &^ n.open
	return n
}

// truncated returns the lowest size bytes.
func (n number) truncated(size int) number {
	mask := uint64(1)<<(8*size) - 1
	t := withBits(n.ones&mask, n.open&mask)
	if n.low&^mask == n.high&^mask {
		t.low = n.low & mask
		t.high = n.high & mask
	}
	return t.narrowed()
}

// calculate applies an operation. The verifier follows only three of them with an operand that is not constant.
func calculate(op asm.ALUOp, a, b number) number {
	switch {
	case op == asm.Add:
		return sum(a, b)
	case op == asm.Sub:
		return difference(a, b)
	case op == asm.And:
		n := withBits(a.ones&b.ones, (a.ones|a.open)&(b.ones|b.open)&^(a.ones&b.ones))
		n.high = min(a.high, b.high)
		return n.narrowed()
	case !b.isConstant():
		return anyNumber
	case op == asm.Or:
		n := withBits(a.ones|b.ones, a.open&^b.ones)
		n.low = a.low
		return n.narrowed()
	case op == asm.Mul:
		return product(a, b.ones)
	}
	return shifted(op, a, b.ones)
}

func sum(a, b number) number {
	least := a.ones + b.ones
	n := withBits(least, a.open|b.open|(least^(least+a.open+b.open)))
	if a.high+b.high >= a.high {
		n.low = a.low + b.low
		n.high = a.high + b.high
	}

	low := a.signedLow + b.signedLow
	high := a.signedHigh + b.signedHigh
	if (low < a.signedLow) == (b.signedLow < 0) && (high < a.signedHigh) == (b.signedHigh < 0) {
		n.signedLow = low
		n.signedHigh = high
	}
	return n.narrowed()
}

func difference(a, b number) number {
	middle := a.ones - b.ones
	n := withBits(middle, a.open|b.open|((middle+a.open)^(middle-b.open)))
	if a.low >= b.high {
		n.low = a.low - b.high
		n.high = a.high - b.low
	}

	low := a.signedLow - b.signedHigh
	high := a.signedHigh - b.signedLow
	if (low > a.signedLow) == (b.signedHigh < 0) && (high > a.signedHigh) == (b.signedLow < 0) {
		n.signedLow = low
		n.signedHigh = high
	}
	return n.narrowed()
}

func product(a number, factor uint64) number {
	n := exactly(a.ones * factor)
	for open := a.open; open != 0; open &= open - 1 {
		n = sum(withBits(n.ones, n.open), withBits(0, factor<<bits.TrailingZeros64(open)))
	}
	n = withBits(n.ones, n.open)
	if a.high <= math.MaxUint32 && factor <= math.MaxUint32 {
		n.low = a.low * factor
		n.high = a.high * factor
	}
	return n.narrowed()
}

func shifted(op asm.ALUOp, a number, by uint64) number {
	n := anyNumber // also after XOR, division and negation
	switch {
	case by >= 64:
	case op == asm.LSh:
		n = withBits(a.ones<<by, a.open<<by)
		if a.high <= 1<<(63-by) {
			n.low = a.low << by
			n.high = a.high << by
		}
	case op == asm.RSh:
		n = withBits(a.ones>>by, a.open>>by)
		n.low = a.low >> by
		n.high = a.high >> by
	case op == asm.ArSh:
		n = withBits(uint64(int64(a.ones)>>by), uint64(int64(a.open)>>by))
		n.signedLow = a.signedLow >> by
		n.signedHigh = a.signedHigh >> by
	}
	return n.narrowed()
}

// opposite is the condition under which a jump is not taken, and mirrored the one with its operands exchanged.
var (
	opposite = pairs(asm.JEq, asm.JNE, asm.JGT, asm.JLE, asm.JGE, asm.JLT, asm.JSGT, asm.JSLE, asm.JSGE, asm.JSLT)
	mirrored = pairs(asm.JEq, asm.JEq, asm.JNE, asm.JNE, asm.JGT, asm.JLT, asm.JGE, asm.JLE,
		asm.JSGT, asm.JSLT, asm.JSGE, asm.JSLE)
)

func pairs(ops ...asm.JumpOp) map[asm.JumpOp]asm.JumpOp {
	m := map[asm.JumpOp]asm.JumpOp{}
	for i := 0; i < len(ops); i += 2 {
		m[ops[i]] = ops[i+1]
		m[ops[i+1]] = ops[i]
	}
	return m
}

// always reports whether the verifier knows that a comparison with a constant holds.
func (n number) always(op asm.JumpOp, c uint64) bool {
	switch op {
	case asm.JEq:
		return n.isConstant() && n.ones == c
	case asm.JNE:
		return n.isConstant() && n.ones != c
	case asm.JGT:
		return n.low > c
	case asm.JGE:
		return n.low >= c
	case asm.JLT:
		return n.high < c
	case asm.JLE:
		return n.high <= c
	case asm.JSGT:
		return n.signedLow > int64(c)
	case asm.JSGE:
		return n.signedLow >= int64(c)
	case asm.JSLT:
		return n.signedHigh < int64(c)
	case asm.JSLE:
		return n.signedHigh <= int64(c)
	}
	return false
}

// given returns the number on a path where a comparison holds. Only equality teaches anything about two variables.
func (n number) given(op asm.JumpOp, o number) number {
	switch c := o.ones; {
	case op == asm.JEq && o.isConstant():
		return exactly(c)
	case op == asm.JEq:
		n = number{
			max(n.low, o.low), min(n.high, o.high), max(n.signedLow, o.signedLow), min(n.signedHigh, o.signedHigh),
			n.ones | o.ones, n.open & o.open,
		}
	case !o.isConstant():
	case op == asm.JGT:
		n.low = max(n.low, c+1)
	case op == asm.JGE:
		n.low = max(n.low, c)
	case op == asm.JLT:
		n.high = min(n.high, c-1)
	case op == asm.JLE:
		n.high = min(n.high, c)
	case op == asm.JSGT:
		n.signedLow = max(n.signedLow, int64(c)+1)
	case op == asm.JSGE:
		n.signedLow = max(n.signedLow, int64(c))
	case op == asm.JSLT:
		n.signedHigh = min(n.signedHigh, int64(c)-1)
	case op == asm.JSLE:
		n.signedHigh = min(n.signedHigh, int64(c))
	}
	return n.narrowed()
}
