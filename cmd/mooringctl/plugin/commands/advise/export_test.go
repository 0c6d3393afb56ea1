package advise

type Size = size
