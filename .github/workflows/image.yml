# Pushes the images that release.yml has attached to a draft, once a person publishes that draft.
name: image
on:
  release:
    types: [published]
permissions: {}
defaults:
  run:
    shell: bash
jobs:
  push:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      artifact-metadata: write
      attestations: write
      contents: read
      id-token: write
      packages: write
    env:
      GH_REPO: ${{ github.repository }}
      GH_TOKEN: ${{ github.token }}
      TAG: ${{ github.event.release.tag_name }}
    steps:
      - name: Download the images
        run: |
          gh release download "$TAG" --pattern 'jeton-image-*' --pattern SHA256SUMS
          sha256sum --check --ignore-missing SHA256SUMS
      - name: Check that the release workflow built them
        if: ${{ !github.event.repository.private }}
        run: gh attestation verify SHA256SUMS --repo "$GH_REPO" --signer-workflow "$GH_REPO/.github/workflows/release.yml"
      - name: Push
        id: push
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,} version=${TAG#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          for arch in amd64 arm64; do
            docker load --input "jeton-image-$arch.tar.gz"
            docker tag "jeton:$version-$arch" "$image:$version-$arch"
            docker push "$image:$version-$arch"
          done

          tags=(--tag "$image:$version")
          # A prerelease, or a fix for an older version, is not the latest release.
          if [ "$(gh release view --json tagName --jq .tagName)" = "$TAG" ]; then
            tags+=(--tag "$image:latest")
          fi
          docker buildx imagetools create "${tags[@]}" "$image:$version"-{amd64,arm64}
          digest=$(docker buildx imagetools inspect "$image:$version" --format '{{json .Manifest}}' | jq -r .digest)
          printf 'image=%s\ndigest=%s\n' "$image" "$digest" >> "$GITHUB_OUTPUT"
      - if: ${{ !github.event.repository.private }}
        uses: actions/attest@v4
        with:
          subject-name: ${{ steps.push.outputs.image }}
          subject-digest: ${{ steps.push.outputs.digest }}
          push-to-registry: true
