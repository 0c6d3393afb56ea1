package state

// Catalog returns the engine whose settings, accounts and tables e has, or "" if Mooring cannot inspect it.
func (e Engine) Catalog() Engine {
	switch e {
	case PostgreSQL, MySQL, MariaDB, TiDB, Redis, MongoDB:
		return e
	case Percona:
		return MySQL
	case Valkey:
		return Redis
	}
	return ""
}
