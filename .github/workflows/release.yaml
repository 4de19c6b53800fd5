name: Release

on:
  push:
    tags: ["v*"]

permissions: {}

jobs:
  # A job of its own, so that dependencies and tests run without permission to publish or sign.
  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - name: Build, test and pack
        env:
          MERIDIAN_COMMIT: ${{ github.sha }}
        run: |
          npm ci
          npm run build
          npm test
          mkdir release
          npm pack --pack-destination release
          npm sbom --sbom-format spdx --package-lock-only >"release/meridian-${GITHUB_REF_NAME#v}.spdx.json"

      - uses: actions/upload-artifact@v4
        with:
          name: package
          path: release

  release:
    needs: package
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      contents: write
      packages: write
      # Keyless signing uses the workflow's OIDC identity.
      id-token: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: azure/setup-helm@v4
      - uses: sigstore/cosign-installer@v3
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3

      - name: Check the tag against package.json
        run: |
          version=$(jq -r .version package.json)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but package.json has version $version"
            exit 1
          fi
          echo "VERSION=$version" >>"$GITHUB_ENV"
          echo "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"

      - uses: actions/download-artifact@v4
        with:
          name: package
          path: release

      - name: Package the chart, with this release's image and runbook as its defaults
        run: |
          yq -i '.meridian.image.repository = strenv(IMAGE)' deploy/chart/values.yaml
          RUNBOOK="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/runbook.md" \
            yq -i '.meridian.prometheusRule.runbookUrl = strenv(RUNBOOK)' deploy/chart/values.yaml
          helm package deploy/chart --destination chart
          mv chart/*.tgz "release/meridian-chart-$VERSION.tgz"

      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - uses: docker/build-push-action@v6
        id: image
        with:
          context: .
          platforms: linux/amd64,linux/arm64
          push: true
          sbom: true
          tags: ${{ env.IMAGE }}:${{ github.sha }}
          build-args: MERIDIAN_COMMIT=${{ github.sha }}
          labels: |
            org.opencontainers.image.source=${{ github.server_url }}/${{ github.repository }}
            org.opencontainers.image.revision=${{ github.sha }}
            org.opencontainers.image.version=${{ env.VERSION }}

      - name: Start the image on both architectures
        run: |
          for platform in linux/amd64 linux/arm64; do
            docker run --rm --read-only --pull always --platform "$platform" "$IMAGE:$GITHUB_SHA" operator --help
          done

      - name: Sign the image, and tag it with its version
        env:
          DIGEST: ${{ steps.image.outputs.digest }}
        run: |
          cosign sign --yes "$IMAGE@$DIGEST"
          docker buildx imagetools create --tag "$IMAGE:$VERSION" "$IMAGE@$DIGEST"

      - name: Push and sign the chart
        shell: bash
        run: |
          helm push "release/meridian-chart-$VERSION.tgz" "oci://$IMAGE/charts" 2>&1 | tee push.log
          cosign sign --yes "$IMAGE/charts/meridian@$(sed -n 's/^Digest: //p' push.log)"

      - name: Sign the release files
        run: |
          for file in release/*; do
            cosign sign-blob --yes --bundle "$file.bundle" "$file"
          done

      - name: Publish the release
        env:
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
          GH_TOKEN: ${{ github.token }}
        run: |
          awk '/^## / { section++; next } section == 1' CHANGELOG.md |
            sed "s|](docs/|]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/|g" >notes.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --prerelease="$PRERELEASE" --notes-file notes.md release/*
