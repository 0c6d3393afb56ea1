package get

type Instance = instance
