import{a,b,c}from"./chunk-CLCGJ7XL.js";import"./chunk-YPVI4EK5.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
