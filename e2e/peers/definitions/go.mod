module meridian.test/peers/definitions

go 1.27.0

require (
	github.com/openshift/api v0.0.0-20251015095338-264e80a2b6e7
	github.com/projectcontour/contour v1.34.0
	github.com/traefik/traefik/v3 v3.8.3
	istio.io/api v1.32.2
	sigs.k8s.io/gateway-api v1.7.1
)
