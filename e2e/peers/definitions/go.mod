module meridian.test/peers/definitions

go 1.26.8

require (
	github.com/openshift/api v0.0.0-20251015095338-264e80a2b6e7
	github.com/projectcontour/contour v1.33.8
	github.com/traefik/traefik/v3 v3.7.13
	istio.io/api v1.32.0
	sigs.k8s.io/gateway-api v1.6.3
)
