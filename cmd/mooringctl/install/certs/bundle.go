package certs

import (
	"crypto/x509"
	"errors"
)

// Bundle is a CA certificate and the two key pairs that the CA signed, all in PEM format.
type Bundle struct {
	CA                            []byte
	AgentCert, AgentKey           []byte
	ControllerCert, ControllerKey []byte
}

// NewBundle creates a CA and both certificates in memory. It discards the CA's key, so the CA can sign nothing else.
func NewBundle(o Options) (Bundle, error) {
	if err := o.validate(); err != nil {
		return Bundle{}, err
	}

	ca, err := newAuthority(o.Now, o.CALife)
	if err != nil {
		return Bundle{}, err
	}

	agent, err := ca.issue(o.AgentName, x509.ExtKeyUsageServerAuth, o.Now, o.Life)
	if err != nil {
		return Bundle{}, err
	}

	controller, err := ca.issue(o.ControllerName, x509.ExtKeyUsageClientAuth, o.Now, o.Life)
	if err != nil {
		return Bundle{}, err
	}

	agentKey, agentErr := encodeKey(agent.key)
	controllerKey, controllerErr := encodeKey(controller.key)
	if err := errors.Join(agentErr, controllerErr); err != nil {
		return Bundle{}, err
	}

	return Bundle{
		CA:        encodeCerts(ca.cert),
		AgentCert: encodeCerts(agent.cert), AgentKey: agentKey,
		ControllerCert: encodeCerts(controller.cert), ControllerKey: controllerKey,
	}, nil
}
